# documentation: https://example.com/notes
# slogan: Notes for a team
# category: productivity
# tags: notes,wiki
# port: 80
services:
  notes:
    image: example/notes:1
    environment:
      - SERVICE_URL_NOTES_80
      - KEY=$SERVICE_PASSWORD_NOTES
      - TITLE=${TITLE:-Notes}
    volumes:
      - pages:/pages
